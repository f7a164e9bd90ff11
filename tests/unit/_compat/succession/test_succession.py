"""What a node asks the segment for while a better speaker is suspected."""

from ipaddress import ip_address

from tests.support.announcing import A, B, ad, ends, make_view, match, prefer
from tests.support.builders import make_service

from ferrolb._compat.succession import Succession
from ferrolb.decisions.announce import Announce, Withhold
from ferrolb.model import ServiceKey

KEY = ServiceKey("default", "web")
VIEW = make_view(ad(preferredNodeSelectors=prefer((1, match(node=B)))))
ONE, TWO = ip_address("10.20.30.1"), ip_address("10.20.30.2")


def succession_of(*suspects):
    succession = Succession(A, chance=lambda: 0.5)
    succession.set_doubts(suspects=frozenset(suspects), gone=frozenset())
    return succession


def decide(succession, *ips, now=10.0):
    service = make_service("web", status=[str(ip) for ip in ips])
    return succession.decide(KEY, service, ends(anywhere=True), VIEW, held=(), now=now)


def test_an_address_that_a_service_has_lost_is_asked_for_no_more():
    succession = succession_of(B)
    assert isinstance(decide(succession, ONE), Withhold)
    assert succession.sought.keys() == {ONE}
    decide(succession, TWO)
    assert succession.sought.keys() == {TWO}


def test_who_is_a_member_again_is_asked_for_a_while_whether_it_has_its_addresses():
    """A status may name one twice."""
    succession = succession_of(B)
    decide(succession, ONE, ONE)
    succession.set_doubts(suspects=frozenset(), gone=frozenset())
    decision = decide(succession, ONE, ONE)
    assert isinstance(decision, Withhold)
    assert succession.sought.keys() == {ONE}
    assert decision.recheck_at == 15.0
    decide(succession, ONE, ONE, now=15.0)
    assert succession.sought == {}


def test_a_new_owner_that_spoke_first_is_not_waited_for():
    """It came lately, and would else be given time to speak."""
    own = make_view(ad(preferredNodeSelectors=prefer((1, match(node=A)))))
    for claims_at, is_over in ((None, False), (10.5, True)):
        succession = succession_of()
        service = make_service("web", status=[str(ONE)])
        arguments = (KEY, service, ends(anywhere=True))
        assert isinstance(succession.decide(*arguments, own, held=(), now=10.0), Announce)
        if claims_at is not None:
            succession.on_claim(ONE, now=claims_at)
        found = succession.decide(*arguments, VIEW, held=(ONE,), now=10.6)
        assert isinstance(found, Withhold) is is_over


def test_who_is_a_member_again_and_answers_is_asked_no_more():
    succession = succession_of(B)
    decide(succession, ONE)
    succession.set_doubts(suspects=frozenset(), gone=frozenset())
    decide(succession, ONE)
    succession.on_found(ONE, now=10.0)
    assert succession.sought == {}
    decide(succession, ONE)
    assert succession.sought == {}
