"""Runs playbooks with the Ansible of this machine: reads {folder, args} as JSON from each line of stdin, and prints its events as one line.

One process for all, since importing Ansible takes longer than most of these playbooks; each runs in a fork of its own.
"""

import json
import os
import sys
import tempfile

here = os.path.dirname(os.path.abspath(__file__))
os.environ.update(
    ANSIBLE_CONFIG=os.path.join(here, "ansible.cfg"),
    ANSIBLE_COLLECTIONS_PATH=os.path.join(os.path.dirname(os.environ["PYTHONPATH"]), "collections"),
    ANSIBLE_CALLBACK_PLUGINS=os.path.join(here, "callback"),
    ANSIBLE_STDOUT_CALLBACK="tells",
    ANSIBLE_LOCALHOST_WARNING="0",
    ANSIBLE_DEPRECATION_WARNINGS="0",
    ANSIBLE_PIPELINING="1",
    ANSIBLE_PYTHON_INTERPRETER="/usr/bin/python3",
    ANSIBLE_SSH_RETRIES="0",
    ANSIBLE_NOCOLOR="1",
)

from ansible.cli.playbook import PlaybookCLI  # noqa: E402
from ansible.module_utils import basic  # noqa: E402,F401
from ansible.plugins import loader  # noqa: E402

# Otherwise each task loads these again, in the fork that runs it.
loader.init_plugin_loader()
for plugins, names in (
    (loader.action_loader, "command copy debug fail normal raw set_fact shell"),
    (loader.connection_loader, "local"),
    (loader.shell_loader, "sh"),
):
    for name in names.split():
        plugins.get(name, class_only=True)
        plugins.get(f"ansible.legacy.{name}", class_only=True)
loader.filter_loader.get("bool")
loader.test_loader.get("changed")


def begin(case):
    told = tempfile.mkstemp(prefix="tells-")[1]
    pid = os.fork()
    if pid == 0:
        os.environ["TELLS_TO"] = told
        os.chdir(case["folder"])
        quiet = os.open(os.devnull, os.O_RDWR)
        log = os.open(os.path.join(case["folder"], "ansible.log"), os.O_WRONLY | os.O_CREAT)
        os.dup2(quiet, 0)
        os.dup2(log, 1)
        os.dup2(log, 2)
        code = 250
        try:
            code = PlaybookCLI(["ansible-playbook"] + case["args"]).run()
        except SystemExit as ended:
            code = ended.code
        except BaseException as error:
            os.write(2, str(error).encode())
            code = getattr(error, "exit_code", None) or 1
        os._exit(code if isinstance(code, int) else 1)
    return pid, told


for line in sys.stdin:
    pid, told = begin(json.loads(line))
    status = os.waitpid(pid, 0)[1]
    with open(told, encoding="utf-8") as lines:
        events = [json.loads(event) for event in lines]
    os.unlink(told)
    print(json.dumps({"code": os.WEXITSTATUS(status), "events": events}), flush=True)
