"""The case `planned`: what drains, reboots, rollouts and scaling cost clients, on real nodes.

`events.py` has the work, and `columns.py` the settings that are compared. The client and the
watchers write notes into a timeline, from which `counting.py` takes the figures.
"""
