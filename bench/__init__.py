"""Measures FerroLB beside MetalLB; `python -m bench --help` says how.

Nothing here is a test: a figure that misses its goal is reported, and never fails anything.
"""
