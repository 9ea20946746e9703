import { expect, test } from 'vitest';
import { asFleetErrors } from '../../../src/core/errors.ts';
import { gitFailed } from '../../../src/k3s/checkout/error-codes.ts';
import { git } from '../../../src/k3s/checkout/git.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';

test("the details of a failure have git's stderr", async () => {
  const folder = emptyFolder();
  await git(folder, 'init');
  const [error] = asFleetErrors(await git(folder, 'log', 'missing', '--').catch((thrown: unknown) => thrown));
  const stderr = "fatal: bad revision 'missing'";
  expect(gitFailed.detailsOf(error)).toMatchObject({ stderr });
  expect(error.message).toBe(`git log failed: ${stderr}`);
});
