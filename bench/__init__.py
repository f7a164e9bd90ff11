"""Measures FerroLB beside MetalLB; `python -m bench --help` says how.

Nothing here is a test: a bad figure is reported, and never fails anything.
"""
