"""A small YAML document that grows very large when it is read."""

MERGES = "a0: &a0 {a: 1}\n" + "".join(
    f"a{n + 1}: &a{n + 1} {{<<: [*a{n}, *a{n}]}}\n" for n in range(60)
)
