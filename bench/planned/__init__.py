"""The case `planned`: what drains, reboots, rollouts and scaling cost clients, on real nodes.

`events.py` has the work, and `columns.py` the settings that are compared. `client.py` sends
requests to `server.go`. It and the watchers write notes into a timeline, whose losses are counted.
"""
