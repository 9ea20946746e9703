import { checkArguments } from '../../ansible/steps/read-arguments.ts';
import { shellStep } from '../../ansible/steps/shell.ts';
import { usageError } from '../../core/errors.ts';
import type { AnyStep } from '../../engine/step.ts';
import { openFleet } from '../../k3s/load/load-cluster.ts';
import { becomeFrom } from '../../k3s/operation/connect.ts';
import { driveApply, drivePlan } from '../../k3s/operation/run.ts';
import { singleStep } from '../../k3s/operation/single-step.ts';
import { AdhocRenderer } from '../../ui/adhoc.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { exit } from '../exit-codes.ts';

/** Runs one command, or one step, on the hosts of a pattern. */
export const run: RunCommand = async (invocation) => {
  const { settings, flags, console } = invocation;
  const { step, args } = await wantedStep(invocation);
  const faults = checkArguments(step, args);
  if (faults.length > 0) {
    console.errors(faults);
    return exit.usage;
  }
  const opened = await openFleet(invocation, { needsCluster: false });
  const hosts = opened.hostsOf(invocation.arguments[0]);
  const wanted = await singleStep(invocation, opened, {
    command: 'run',
    step,
    args,
    hosts,
    become: becomeFrom(flags),
  });
  if (settings.check) return drivePlan(invocation, wanted);
  if (settings.output === 'json') return driveApply(invocation, wanted);
  const { out, err, outPalette, errPalette } = console;
  return driveApply(
    invocation,
    wanted,
    new AdhocRenderer({ out, err, outPalette, errPalette, isOneHost: hosts.length === 1 }),
  );
};

/** `-- CMD` is the shell step; `-m STEP -a ARGS` any other. */
async function wantedStep({ trailing, flags }: Invocation): Promise<{ step: AnyStep; args: unknown }> {
  const module = flags.text('module');
  const given = flags.text('args');
  if (trailing !== undefined && (module !== undefined || given !== undefined)) {
    throw usageError({
      code: 'USAGE',
      message: 'fleet run takes a command after --, or a step with -m and -a, not both',
      fix: 'Leave one of them out.',
    });
  }
  const step = module === undefined ? shellStep : await stepNamed(module);
  // The local shell has split the command line; joined again it is parsed by the shells of the hosts.
  const args = trailing === undefined ? given : { cmd: trailing.join(' ') };
  if (step === shellStep && (args === undefined || trailing?.length === 0)) {
    throw usageError({
      code: 'MISSING_ARGUMENT',
      message: 'fleet run needs a command',
      fix: 'Write it after --: `fleet run server -- uptime`.',
    });
  }
  return { step, args };
}

/** Loads the library only here, because it is a quarter of fleet's code and a plain command needs none of it. */
async function stepNamed(name: string): Promise<AnyStep> {
  const { mustHaveStep, stepsHere } = await import('../../k3s/all-steps/steps-here.ts');
  return mustHaveStep(await stepsHere(), name);
}
