"""The case `planned`: what drains, reboots, rollouts and scaling cost clients, on real nodes.

`events.py` has the work, and `columns.py` the settings that are compared. `client.py` sends
requests to `server.go`. It and the watchers write notes into a timeline, whose losses are counted.

Each column gets three new nodes, with kube-proxy in iptables mode and FRR as the router; MetalLB
uses its native mode. Because the nodes share their cores, BFD waits for six packets of 300 ms, and
the speakers request 0.6 cores. An event ends when nothing has changed or failed for 5 s.
Connections and addresses stay where the previous event left them.

A row is the sum of two addresses: one has a TCP Service, and a TCP and a UDP Service share the
other. Each gets four new requests a second, one every 2 s on each of ten kept-alive connections,
and two downloads of 48 KiB a second. Each loss counts once, also if the Pod caused it. A request is
repeated only if the server has closed a kept-alive connection in good order before any byte of the
answer. FRR changes an IPv6 route by deleting it and adding it again, and a request can fail in
between.

Each column writes a timeline of its losses, moves and logs into `build/bench`.
"""
