"""A Celery worker under holdfast-run. The recipe's own scenarios are in rows/tasks.py."""

SENDER = """
import celery.signals
from tasks import app, pay

@celery.signals.worker_ready.connect
def send(**_):
    pay.delay(7)
"""


def test_celery_behind_an_entry_script_finishes_its_task(pods, toolchains):
    (pods.folder / "sender.py").write_text(SENDER)
    script = "celery --app=sender --broker=memory:// worker -c1; exit"
    options = ["--grace=0s", "--key=worker"]
    supervisor = pods.start(0, toolchains.holdfast_run(), *options, "orders", "--", "sh", "-c", script)
    pods.wait_for(lambda: pods.steps("orders/7"))

    supervisor.terminate()

    supervisor.wait(30)
    assert all(step.stop for step in pods.steps("orders/7")), pods.log(0)
