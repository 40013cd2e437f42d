"""The requests of a call for keys, and the text of its errors."""

import ast
import asyncio
import random
import re

import pytest

import holdfast
from holdfast import _keys, _memory
from holdfast._memory import LockStore


def test_later_requests_of_a_call_say_how_long_it_has_waited(locks, requests, monkeypatch):
    monkeypatch.setattr(_keys, "_MAX_KEY_WAIT_PER_REQUEST", 0.05)
    locks.hold("orders", "a+b")
    with pytest.raises(holdfast.HeldError), locks.pod().key("orders", "a+b", wait=1):
        pass

    first, *later = (requests.get() for _ in range(requests.qsize()))
    assert first.target == "/v1/locks/orders/keys/a%2Bb/acquire"
    assert "Holdfast-Waited-Ms" not in first.headers
    assert later
    assert all(int(each.headers["Holdfast-Waited-Ms"]) >= 50 * count for count, each in enumerate(later, 1))


def test_once_keeps_its_place_after_a_refusal(locks, requests):
    answers = []

    def serve(*arguments):
        answers.append(original(*arguments))
        locks.revoke("orders")
        return answers[-1]

    original, locks._locks.serve = locks._locks.serve, serve
    locks.hold("orders", "a")

    assert locks.pod().once("orders", "a", lambda _: None, keep_for=60)
    assert answers[0][0] == 409
    assert ["Holdfast-Waited-Ms" in requests.get().headers for _ in range(2)] == [False, True]


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize(("ending", "text"), [("max-hold", "the lock's maxHold"), ("revoked", "was revoked")])
def test_lease_that_runs_out_names_its_announced_ending(locks, monkeypatch, ending, text, is_async):
    renew, responses = LockStore._renew, iter([{"validForMs": 1000, "ending": ending}])

    def grant_once(store, lease):
        return (200, renew(store, lease)[1] | grant) if (grant := next(responses, None)) else (503, {})

    async def main():
        async with locks.async_pod().key("orders", "a"):
            await asyncio.sleep(30)

    monkeypatch.setattr(LockStore, "_renew", grant_once)
    with pytest.raises(holdfast.LeaseLostError, match=f"key 'a' of orders: the lease was lost: .*{text}"):
        if is_async:
            asyncio.run(main())
        else:
            with locks.pod().key("orders", "a") as lease:
                lease.sleep(30)


@pytest.mark.parametrize(("action", "is_revoked"), [("revoke", True), ("hold", False)])
def test_refused_renewal_names_a_revocation(locks, action, is_revoked):
    with (
        pytest.raises(holdfast.LeaseLostError, match="keys 'a', 'b' of orders") as lost,
        locks.pod().keys("orders", ["a", "b"]) as leases,
    ):
        getattr(locks, action)("orders", "a")
        leases["a"].sleep(30)

    assert ("revoked" in str(lost.value)) == is_revoked


def test_list_of_one_key_is_renewed_by_responses_that_only_list_tokens(locks, requests, monkeypatch):
    serve = LockStore.serve

    def drop_single_token(store, pod, method, target, *rest):
        status, body = serve(store, pod, method, target, *rest)
        return status, body | ({"fencingToken": None} if target.endswith("/renew") else {})

    monkeypatch.setattr(LockStore, "serve", drop_single_token)
    with locks.pod().keys("orders", ["a"]) as leases:
        while requests.qsize() < 3:
            leases["a"].sleep(0.01)


def test_key_stays_visible_text_in_errors_and_logs(locks, caplog, monkeypatch):
    seeded, client = random.Random(116), locks.pod()
    monkeypatch.setattr(_memory.LockStore, "_release", lambda *_: (410, {}))
    for number in range(50):
        key = str(number) + "".join(seeded.choices("\n\r\x1b\x85\u200b\u202e\xa0\u2028'\"\\%ä ", k=8))
        client.once("orders", key, lambda _: None, keep_for=60)
        with pytest.raises(holdfast.HeldError) as refusal, client.key("orders", key, blocking=False):
            pass

        for text in (caplog.messages[number], str(refusal.value)):
            assert text.isprintable()
            assert ast.literal_eval(re.match("key (.*) of orders", text)[1]) == key


def test_bad_lock_names_and_too_many_keys_are_refused_without_a_request(locks, requests):
    client = locks.pod()
    blocks = [client.keys("orders", range(count)) for count in (0, 17)]
    for block in [*blocks, client.key("a\nb", "a"), client.leader("a\u200b")]:
        with pytest.raises(holdfast.HoldfastError, match=r"use 1 to 16 keys|is 'a\\") as refusal, block:
            pass
        assert str(refusal.value).isprintable()

    assert requests.empty()
    with client.keys("orders", [*range(16), "0"]):
        pass
