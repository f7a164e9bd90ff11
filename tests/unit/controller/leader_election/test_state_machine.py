"""Rules of one candidate's state machine that need an exact order of answers to show."""

from dataclasses import replace

from ferrolb.controller.leader_election.election import InFlight, LeaderElection, LeaseRecord

OURS = LeaseRecord(holder="a", term=1, duration_s=15, in_flight=InFlight(), version="7")


def elected(*, is_on_demand=False):
    election = LeaderElection("a", duration_s=15, is_on_demand=is_on_demand)
    election.on_written(OURS, sent_at=0, now=0)
    return election


def test_a_leader_stops_acting_before_its_release_is_sent():
    election = elected()
    assert election.release(InFlight()) == replace(OURS, holder="")
    assert not election.is_active(now=0)


def test_a_challenge_is_answered_although_a_restore_gave_it_the_version_last_written():
    election = elected(is_on_demand=True)
    election.on_read(replace(OURS, is_challenged=True), now=1)
    assert election.next_deadline() <= 1


def test_a_leader_restores_an_object_that_was_changed_and_then_deleted():
    election = elected(is_on_demand=True)
    election.on_read(replace(OURS, version="8"), now=1)
    election.on_absent(now=1)
    assert election.next_deadline() <= 1


def test_a_challenge_of_a_record_that_names_the_challenger_wins_no_term():
    election = LeaderElection("a", duration_s=15, is_on_demand=True)
    edited = replace(OURS, is_edited=True)
    election.on_read(edited, now=0)
    challenge = replace(edited, is_challenged=True)
    assert election.propose(now=2) == challenge
    election.on_written(replace(challenge, version="8"), sent_at=2, now=2)
    assert not election.is_active(now=2)


def test_a_lease_that_comes_back_unchanged_after_a_deletion_is_waited_for_anew():
    election = LeaderElection("b", duration_s=15)
    election.on_read(OURS, now=0)
    election.on_absent(now=1)
    election.on_read(OURS, now=10)
    assert election.propose(now=24.9) is None
    assert election.propose(now=25) is not None


def test_an_old_copy_stays_suspect_when_it_is_read_again():
    election = LeaderElection("b", duration_s=15)
    election.on_read(OURS, now=0)
    for now in (1, 2):
        election.on_read(replace(OURS, holder="", term=0, version="8"), now=now)
    assert election.propose(now=15.9) is None
    assert election.propose(now=16) == LeaseRecord(
        holder="b", term=1, duration_s=15, in_flight=InFlight(all=True, waiting=True)
    )
