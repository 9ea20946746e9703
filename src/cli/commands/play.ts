import { isFile } from '../../ansible/inventory/control-machine.ts';
import { bundledPlaybook } from '../../ansible/playbook/bundled.ts';
import { playbookRun } from '../../k3s/operation/playbook-run.ts';
import { driveApply } from '../../k3s/operation/run.ts';
import type { RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';
import { listInstead } from '../list-instead.ts';

/** The one bundled playbook that has no command of its own. */
const bundled = 'system-upgrade.yml';

/** Runs a playbook of the user. It asks nothing, like ansible-playbook. */
export const play: RunCommand = async (invocation) => {
  const [file = ''] = invocation.arguments;
  const isOurs = file === bundled && !isFile(file);
  const wanted = await playbookRun(invocation, {
    command: 'play',
    path: isOurs ? bundledPlaybook(bundled) : file,
  });
  if (listInstead(invocation, wanted.plays)) return exit.ok;
  return driveApply(invocation, wanted);
};
