import { usageError } from '../../core/errors.ts';
import { quote } from '../../core/shell.ts';
import { succeeded } from '../../k3s/operation/run.ts';
import { removeTryCluster } from '../../try/remove-cluster.ts';
import { startTryCluster, type TryOptions } from '../../try/start-cluster.ts';
import type { Palette } from '../../ui/color.ts';
import { alignColumns } from '../../ui/table.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { flagValueMalformed } from '../error-codes.ts';
import { type ExitCode, exit, exitCodeOfRun } from '../exit-codes.ts';
import type { OwnFlags } from '../flag-values.ts';
import { operate } from '../operate.ts';
import { inventoryOptions, noticeContext } from '../options.ts';
import { stageViewFor } from '../renderer-for.ts';
import { showCluster } from '../show-cluster.ts';
import { trySubcommandUnknown } from './error-codes.ts';

const defaultName = 'fleet-try';

export const tryOut: RunCommand = async (invocation) => {
  const [action] = invocation.arguments;
  const cluster = nameFrom(invocation.flags);
  if (action === undefined) return bringUp(invocation, cluster);
  if (action === 'down') {
    await removeTryCluster(cluster, noticeContext(invocation));
    return exit.ok;
  }
  throw usageError(trySubcommandUnknown({ name: action }));
};

async function bringUp(invocation: Invocation, name: string): Promise<ExitCode> {
  const { flags, settings, console } = invocation;
  const options: TryOptions = {
    name,
    servers: machineCount(flags, 'servers'),
    agents: machineCount(flags, 'agents'),
    k3sVersion: flags.text('k3sVersion'),
    from: flags.text('from'),
    image: flags.text('image'),
    inventory: inventoryOptions(invocation, []),
    view: await stageViewFor(settings, console),
  };
  const approved = { ...invocation, settings: { ...settings, yes: true } };
  const outcome = await operate(approved, (context) => startTryCluster(options, context));
  if (succeeded(outcome)) {
    showCluster(invocation)({ kubeconfig: outcome.kubeconfig });
    console.note(nextSteps(name, outcome.inventoryPath, outcome.lastMachine, console.errPalette));
  }
  return exitCodeOfRun(outcome.status);
}

function machineCount(flags: OwnFlags, key: 'servers' | 'agents'): number | undefined {
  const typed = flags.text(key);
  if (typed === undefined) return undefined;
  if (/^\d{1,2}$/.test(typed)) return Number(typed);
  throw usageError(flagValueMalformed({ name: key, value: typed }));
}

/** Suggests commands to try. @param last the machine whose failure does the least harm */
function nextSteps(cluster: string, inventory: string, last: string, palette: Palette): string {
  const again = cluster === defaultName ? 'fleet try' : `fleet try --name ${cluster}`;
  const commands = [
    [`kubectl --context ${cluster} get nodes`, ''],
    [`fleet status -i ${quote(inventory)}`, ''],
    [`docker kill ${cluster}-${last}`, 'a machine fails'],
    [again, 'starts it again'],
    [`${again} --k3s-version latest`, 'upgrades k3s'],
    [`${again} down`, 'removes all of it'],
  ] as const;
  const lines = alignColumns(commands, palette).map((line) => `  ${line}`);
  return ['', 'The cluster is yours to try things on:', ...lines].join('\n');
}

/** The name must be valid for Docker containers, networks and volumes, and for a directory. */
function nameFrom(flags: OwnFlags): string {
  const name = flags.text('name') ?? defaultName;
  if (/^[a-z0-9][a-z0-9-]{0,39}$/.test(name)) return name;
  throw usageError(flagValueMalformed({ name: 'name', value: name }));
}
