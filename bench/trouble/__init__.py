"""The case `trouble`: what single events and firewall mistakes cost the clients of a Service.

To add a row, write a function in `rows.py`, and run `python -m bench --case trouble --row NAME`.

`--anew` measures a row again, and `--product ferrolb` limits that to one product.
"""
