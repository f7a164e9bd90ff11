"""The case `trouble`: what single events and firewall mistakes cost the clients of a Service.

To add a row, write a function in `rows.py`, and run `python -m bench --case trouble --row NAME`.

`--anew` measures a row again, and `--product ferrolb` limits that to one product.

Eight labs run at a time, on the dev server, each with three new speakers and one IPv4 Service. Its
policy is `Cluster`, except in the rows about Pods. A script imitates the kubelet and kube-proxy on
their ports, and all Nodes stay Ready. New clients take turns among 60 hosts. Each lost request
counts as the time between two requests, so an outage below 0.5 s may not show.
"""
