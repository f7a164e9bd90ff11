"""The file of `--bgp-password-file`, as editors and shells save it."""

from types import SimpleNamespace

import pytest

from ferrolb.vip.routers import _password


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_byte_order_mark_and_line_end_are_no_part_of_the_password(tmp_path, encoding):
    path = tmp_path / "password"
    path.write_bytes("zebra\r\n".encode(encoding))
    assert _password(SimpleNamespace(bgp_password_file=path)) == "zebra"
