"""Runs the playbook that each line of stdin names on this machine, and prints a Report (outcome.ts) for it as one line.

    run_ansible.py SITE_PACKAGES [--forked]
"""
import atexit
import gc
import importlib
import json
import os
import sys
import tempfile
from typing import Any

sys.path.insert(0, sys.argv[1])
reports = os.fdopen(os.dup(1), 'w')
requests = os.fdopen(os.dup(0))
os.dup2(2, 1)
os.dup2(os.open(os.devnull, os.O_RDONLY), 0)

from ansible.cli.playbook import PlaybookCLI
from ansible.errors import AnsibleError
from ansible.executor.playbook_executor import PlaybookExecutor
from ansible.inventory.manager import InventoryManager
from ansible.parsing.dataloader import DataLoader
from ansible.plugins import loader as plugins
from ansible.plugins.callback import CallbackBase
from ansible.vars.manager import VariableManager

HOST = 'node'
PYTHON = '/usr/bin/python3'


class Recorder(CallbackBase):
    CALLBACK_VERSION = 2.0

    def __init__(self) -> None:
        super().__init__()
        self.statuses: dict[str, list[str]] = {}
        self.messages: dict[str, list[Any]] = {}
        self.errors: list[str] = []

    def record(self, event: Any, status: str) -> None:
        task, result = event._task, event._result
        is_loop_summary = bool(result.get('results')) and (task.loop is not None or task.loop_with is not None)
        # fleet reports no status for an include that succeeds.
        if is_loop_summary or (task.action.startswith('include_') and status == 'ok'):
            return
        name = event.task_name
        self.statuses.setdefault(name, []).append('changed' if status == 'ok' and result.get('changed') else status)
        if status == 'failed':
            self.errors.append(f"{name}: {result.get('msg')}")
        elif status == 'ok' and task.action == 'debug':
            self.messages.setdefault(name, []).append(result.get('msg'))

    def v2_runner_on_ok(self, result: Any) -> None:
        self.record(result, 'ok')

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        self.record(result, 'failed')

    def v2_runner_on_skipped(self, result: Any) -> None:
        self.record(result, 'skipped')

    v2_runner_item_on_ok = v2_runner_on_ok
    v2_runner_item_on_failed = v2_runner_on_unreachable = v2_runner_on_failed
    v2_runner_item_on_skipped = v2_runner_on_skipped


def run_in_fork(source: bytes, directory: str) -> tuple[int, bytes, bytes]:
    """Has the effect of `python3 < source`, without importing and compiling Ansible's module_utils again."""
    with tempfile.TemporaryFile() as stdout, tempfile.TemporaryFile() as stderr:
        child = os.fork()
        if child == 0:
            atexit._clear()
            code = 0
            try:
                os.chdir(directory)
                os.dup2(stdout.fileno(), 1)
                os.dup2(stderr.fileno(), 2)
                sys.stdout, sys.stderr = open(1, 'w'), open(2, 'w')
                sys.argv = ['']
                try:
                    exec(source, {'__name__': '__main__'})
                except Exception:
                    # The module `file` reports its errors through this hook.
                    sys.excepthook(*sys.exc_info())
                    code = 1
            except SystemExit as ended:
                code = ended.code if isinstance(ended.code, int) else 0
            atexit._run_exitfuncs()
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(code)
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        stdout.seek(0)
        stderr.seek(0)
        return status, stdout.read(), stderr.read()


def adapt_local_connection(forks: bool) -> None:
    connection = plugins.connection_loader.get('local', class_only=True)
    exec_command = connection.exec_command

    def adapted(self: Any, cmd: str, in_data: bytes | None = None, sudoable: bool = True) -> tuple[int, bytes, bytes]:
        # As after a login by SSH. Only tasks on localhost start in the directory of the playbook.
        if self._play_context.remote_addr == HOST:
            self.cwd = '/root'
        # With become or environment the command line is longer.
        if forks and in_data and cmd == f"/bin/sh -c '{PYTHON} && sleep 0'":
            return run_in_fork(in_data, self.cwd)
        return exec_command(self, cmd, in_data, sudoable)

    connection.exec_command = adapted


def preload() -> None:
    """Imports what each of Ansible's workers would otherwise import after its fork."""
    for name in 'normal command shell copy template unarchive fetch script raw debug set_fact fail assert service package'.split():
        plugins.action_loader.get(f'ansible.legacy.{name}', class_only=True)
    plugins.shell_loader.get('sh')
    plugins.become_loader.get('sudo')
    for module in ('apt', 'runpy', 'zipfile', 'ansible.modules', 'ansible.module_utils.basic', 'ansible.module_utils.urls',
                   'ansible.module_utils.service', 'ansible.module_utils.facts.default_collectors'):
        importlib.import_module(module)


def run(playbook: str) -> dict[str, Any]:
    loader = DataLoader()
    inventory = InventoryManager(loader=loader, sources=[f'{HOST},'])
    inventory.get_host(HOST).set_variable('ansible_connection', 'local')
    variables = VariableManager(loader=loader, inventory=inventory, version_info=PlaybookCLI.version_info(gitinfo=False))
    for host in (HOST, 'localhost'):
        variables.clear_facts(host)
    executor = PlaybookExecutor([playbook], inventory, variables, loader, {})
    recorder = Recorder()
    if hasattr(recorder, '_init_callback_methods'):
        recorder._init_callback_methods()
    executor._tqm.load_callbacks()
    executor._tqm._callback_plugins.append(recorder)
    try:
        result = 'succeeded' if executor.run() == 0 else 'failed'
    except AnsibleError as error:
        result = 'refused'
        recorder.errors.append(str(error))
    return {'statuses': recorder.statuses, 'messages': recorder.messages, 'result': result, 'errors': recorder.errors}


def main() -> None:
    PlaybookCLI(['ansible-playbook', 'site.yml']).parse()
    plugins.init_plugin_loader()
    forks = '--forked' in sys.argv
    adapt_local_connection(forks)
    if forks:
        preload()
    for line in requests:
        # A collection in a forked process would copy all its pages.
        gc.collect()
        gc.freeze()
        print(json.dumps(run(line.strip()), default=str), file=reports, flush=True)


main()
