from bench.counts import writes_in

METRICS = """\
# TYPE apiserver_request_total counter
apiserver_request_total{verb="PATCH",resource="services",subresource="status",code="200"} 3
apiserver_request_total{verb="PATCH",resource="services",subresource="status",code="409"} 2
apiserver_request_total{verb="PATCH",resource="ipaddresspools",subresource="status",code="200"} 4
apiserver_request_total{verb="POST",resource="events",subresource="",code="201"} 5
apiserver_request_total{verb="LIST",resource="services",subresource="",code="200"} 6
apiserver_request_total{verb="GET",resource="",subresource="",code="200"} 7
apiserver_request_total{verb="PUT",resource="leases",subresource="",code="200"} 9
# TYPE apiserver_longrunning_requests gauge
apiserver_longrunning_requests{verb="WATCH",resource="services"} 8
"""


def test_refused_writes_count_but_not_reads_or_the_servers_own_writes():
    assert writes_in(METRICS) == 3 + 2 + 4 + 5
