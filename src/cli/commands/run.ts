import { checkArguments } from '../../ansible/steps/read-arguments.ts';
import { shellStep } from '../../ansible/steps/shell.ts';
import { usageError } from '../../core/errors.ts';
import type { AnyStep } from '../../engine/step.ts';
import { runStep } from '../../k3s/adhoc/step.ts';
import { loadCluster } from '../../k3s/load/load-cluster.ts';
import { AdhocRenderer } from '../../ui/adhoc.ts';
import { changeWatchOf } from '../change-watch.ts';
import type { Invocation, RunCommand } from '../command.ts';
import { commandAndStep } from '../error-codes.ts';
import { exit, exitCodeOfRun } from '../exit-codes.ts';
import { operate } from '../operate.ts';
import { inventoryOptions, noticeContext, runOptions } from '../options.ts';
import { nothingToRun } from './error-codes.ts';

/** Runs one command, or one step, on the hosts of a pattern. */
export const run: RunCommand = async (invocation) => {
  const { settings, console } = invocation;
  const { step, args } = await requestedStep(invocation);
  const problems = checkArguments(step, args);
  if (problems.length > 0) {
    console.errors(problems);
    return exit.usage;
  }
  const [pattern] = invocation.arguments;
  const loaded = await loadCluster(inventoryOptions(invocation), noticeContext(invocation), {
    needsCluster: false,
  });
  const { out, err, outPalette, errPalette } = console;
  const isOneHost = loaded.hostsOf(pattern).length === 1;
  const renderer =
    settings.output === 'json'
      ? undefined
      : new AdhocRenderer({ out, err, outPalette, errPalette, isOneHost });
  const options = { ...runOptions(invocation), step, args, pattern };
  changeWatchOf(console).begin(invocation);
  const { status } = await operate(invocation, (context) => runStep(loaded, options, context), { renderer });
  return exitCodeOfRun(status);
};

/** `-- CMD` is the shell step; `-m STEP -a ARGS` any other. */
async function requestedStep({ trailing, flags }: Invocation): Promise<{ step: AnyStep; args: unknown }> {
  const module = flags.text('module');
  const given = flags.text('args');
  if (trailing !== undefined && (module !== undefined || given !== undefined)) {
    throw usageError(commandAndStep());
  }
  const step = module === undefined ? shellStep : await stepNamed(module);
  // The local shell has split the command line; joined again it is parsed by the shells of the hosts.
  const args = trailing === undefined ? given : { cmd: trailing.join(' ') };
  if (step === shellStep && (args === undefined || trailing?.length === 0)) {
    throw usageError(nothingToRun());
  }
  return { step, args };
}

/** Loads the step library lazily: it is a quarter of fleet's code, and a shell command needs none of it. */
async function stepNamed(name: string): Promise<AnyStep> {
  const { mustHaveStep, projectSteps } = await import('../../k3s/all-steps/project-steps.ts');
  return mustHaveStep(await projectSteps(), name);
}
