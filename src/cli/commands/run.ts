import { commandStep } from '../../ansible/steps/command.ts';
import { checkArguments } from '../../ansible/steps/read-arguments.ts';
import { shellStep } from '../../ansible/steps/shell.ts';
import { usageError } from '../../core/errors.ts';
import type { AnyStep } from '../../engine/step.ts';
import { asData } from '../../engine/tasks/as-data.ts';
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

/** `-- LINE` is the shell step, `-- PROGRAM WORD…` the command step, and `-m STEP -a ARGS` any step. */
async function requestedStep({ trailing, flags }: Invocation): Promise<{ step: AnyStep; args: unknown }> {
  const module = flags.text('module');
  const given = flags.text('args');
  if (trailing !== undefined && (module !== undefined || given !== undefined)) {
    throw usageError(commandAndStep());
  }
  // The local shell has parsed these words, so nothing may split, expand or template them again.
  if (trailing !== undefined && trailing.length > 1)
    return { step: commandStep, args: { argv: asData(trailing), expand_argument_vars: false } };
  const step = module === undefined ? shellStep : await stepNamed(module);
  const args = trailing === undefined ? given : { cmd: trailing[0] };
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
