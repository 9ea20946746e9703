import { amended, runAgain } from '../../core/declare-error.ts';
import { FleetError } from '../../core/errors.ts';
import { noSpaceWords } from '../../core/system-failure.ts';
import { commandExited } from '../error-codes.ts';
import { fileSystems, type Shortage, shortageAdvice, shortageOn, shortageText } from './file-systems.ts';
import type { HostSession } from './host-session.ts';

/** Asks the kernel why a write to one of these paths has failed: dash, for one, calls every cause an I/O error. */
export async function findShortages(
  session: HostSession,
  paths: readonly string[],
): Promise<readonly Shortage[]> {
  const fact = fileSystems(paths);
  const found = await session.runBeside(fact.sh, { deadlineMs: 10_000 }).then(fact.parse, () => []);
  return found.flatMap((one) => shortageOn(one) ?? []);
}

/** Adds the file system to the error of a script that could not write to it. */
export async function withShortage(error: FleetError, session: HostSession): Promise<FleetError> {
  const { what = '', output = '' } = commandExited.detailsOf(error) ?? {};
  const isReadOnly = /read-only file system/i.test(output);
  if (!isReadOnly && !noSpaceWords.test(output) && !output.includes('I/O error')) return error;
  const named = `${what} ${output.slice(-2000)}`.match(/(?<![\w.])\/[\w./+@-]+/g) ?? [];
  // A shell's own errors name no file. Jobs write to /run.
  const found = await findShortages(session, isReadOnly ? named : [...named, '/run', '/']);
  const shortage = found.find(({ of }) => (of === 'write access') === isReadOnly);
  if (shortage === undefined) return error;
  const fault = error.toFault();
  const texts = amended(fault, ({ message }, context) => ({
    message: `${message}\n${shortageText(shortage)}`,
    fix: `${shortageAdvice(shortage)} Then ${runAgain(context)}.`,
  }));
  return new FleetError({ ...fault, ...texts });
}
