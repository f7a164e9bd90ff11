"""Uses the page in a new network namespace: `offline.py INSTALLED SAVED`."""

import re
import subprocess
import sys

from tests.ui.browser import chromium

import ferrolb


def main(installed, saved):
    assert ferrolb.__file__.startswith(installed)
    assert not subprocess.check_output(["ip", "link", "show", "up"])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    words = [f"{installed}/bin/ferrolb", "ui", "--no-browser", f"--from={saved}"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as ui:
        try:
            with chromium() as browser:
                use(browser.new_page(), re.search(r"http\S+", ui.stdout.readline())[0])
        finally:
            ui.terminate()


def use(page, address):
    urls, statuses = [], set()
    page.on("request", lambda request: urls.append(request.url))
    page.on("response", lambda response: statuses.add(response.status))
    page.goto(address)
    page.get_by_role("searchbox").fill("web")
    page.get_by_role("heading", name="1 result for “web”").wait_for()
    assert all(url.startswith(address) for url in urls), urls
    assert statuses == {200}


if __name__ == "__main__":
    main(*sys.argv[1:])
