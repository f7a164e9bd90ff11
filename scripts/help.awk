# Prints the Makefile's targets, in the groups that its lines "##@ Title" begin.
# A target is followed by "## text". With "### text" it is only named, unless `all` is set.
# `make test-long` lists the long suites.
function end_group() {
  if (others) print "  also:" others
  others = ""
}
/^##@ / {
  end_group()
  is_shown = all || $0 != "##@ Long suites"
  if (is_shown) print substr($0, 5)
}
is_shown && /^[a-z0-9-]+:.*## / {
  name = text = $0
  sub(/:.*/, "", name)
  sub(/.*## /, "", text)
  if (/### / && !all) {
    if (length(others name) > 71) end_group()
    others = others " " name
  } else printf (all ? "  %-22s%s\n" : "  %-11s%s\n"), name, text
}
END { end_group() }
