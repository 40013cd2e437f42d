"""Runs each program of docs/recipes.md unchanged, in two pods."""

import concurrent.futures
import re
import time
import uuid

import pytest

WEB = """
import time, holdfast, work

client = holdfast.Client()
with client.key("orders", "at-import", wait=30):
    pass

def app(environ, respond):
    with client.key("orders", environ["PATH_INFO"][1:], wait=20) as lease:
        for _ in range(int(environ["QUERY_STRING"])):
            work.charge(environ["PATH_INFO"][1:], lease.fencing_token)
    respond("200 OK", [])
    return [b"ok"]
"""

SENDER = """
import celery.signals
from tasks import app, pay, report

@celery.signals.worker_ready.connect
def send(**_):
    for _ in range(2):
        pay.delay(7)
        report.delay("monday")
"""


def assert_hand_over_and_end_wait_for_the_step(pods, processes):
    first = pods.next_step().pod
    pods.resign(first)
    pods.next_step(1 - first)
    processes[1 - first].terminate()
    pods.next_step(first)
    processes[1 - first].wait(30)

    pods.assert_one_at_a_time("reports")
    assert not re.search("Traceback|still runs|at once", pods.log(0) + pods.log(1))


def post_at_once(pods, urls):
    with concurrent.futures.ThreadPoolExecutor(len(urls)) as threads:
        return [*threads.map(pods.post, urls)]


def test_fastapi(pods):
    ports, order = [pods.free_port(), pods.free_port()], uuid.uuid4()
    servers = [pods.start(pod, "uvicorn", "--port", str(port), "api:app") for pod, port in enumerate(ports)]
    for port in ports:
        pods.wait_for_server(port)

    post_at_once(pods, [f"http://127.0.0.1:{port}/orders/{order}/payment" for port in ports])

    pods.assert_one_at_a_time(f"orders/{order}")
    assert_hand_over_and_end_wait_for_the_step(pods, servers)


@pytest.mark.parametrize("options", [["--workers=3"], ["--workers=2", "--worker-class=gevent", "--preload"]], ids=str)
def test_gunicorn(pods, options):
    (pods.folder / "web.py").write_text(WEB)
    ports = [pods.free_port(), pods.free_port()]
    command = ["gunicorn", "--config=gunicorn_config.py", "--no-control-socket", *options, "web:app"]
    servers = [pods.start(pod, *command, f"--bind=127.0.0.1:{port}") for pod, port in enumerate(ports)]
    for port in ports:
        pods.wait_for_server(port)

    # The first request outlasts its lease.
    post_at_once(pods, [f"http://127.0.0.1:{ports[0]}/long?7", f"http://127.0.0.1:{ports[1]}/long?1"])
    for _ in range(10):
        assert post_at_once(pods, [f"http://127.0.0.1:{ports[1]}/key-{key}?0" for key in range(20)]) == ["ok"] * 20

    pods.assert_one_at_a_time("orders/long")
    assert_hand_over_and_end_wait_for_the_step(pods, servers)


def test_apscheduler(pods):
    assert_hand_over_and_end_wait_for_the_step(pods, [pods.start(pod, "python", "scheduler.py") for pod in (0, 1)])


def test_celery(pods):
    (pods.folder / "sender.py").write_text(SENDER)
    for pod in (0, 1):
        pods.start(pod, "celery", "--app=sender", "--broker=memory://", "worker", "-c2", "--loglevel=info")

    pods.wait_for(lambda: (pods.log(0) + pods.log(1)).count(" succeeded in ") == 8)

    pods.assert_one_at_a_time("orders/7")
    assert len(pods.steps("reports")) == 1


def test_celery_behind_an_entry_script_finishes_its_task(pods, holdfast_run):
    (pods.folder / "sender.py").write_text(SENDER)
    script = "celery --app=sender --broker=memory:// worker -c1; exit"
    supervisor = pods.start(0, holdfast_run, "--grace=0s", "--key=worker", "orders", "--", "sh", "-c", script)
    pods.wait_for(lambda: pods.steps("orders/7"))

    supervisor.terminate()

    supervisor.wait(30)
    assert all(step.stop for step in pods.steps("orders/7")), pods.log(0)


def test_node_cron(pods, node_modules):
    (pods.folder / "node_modules").symlink_to(node_modules)
    for pod in (0, 1, 1):
        pods.start(pod, "node", "cron.mjs")

    def ticks():
        return re.findall(r"report of (\S+)", pods.log(0) + pods.log(1))

    pods.wait_for(lambda: len(ticks()) >= 6)
    time.sleep(1.5)

    done = ticks()
    assert len({tick[:19] for tick in done}) == len(done), done
