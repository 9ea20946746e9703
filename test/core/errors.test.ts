import { writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { wordedFor } from '../../src/core/declare-error.ts';
import { directoryNotCreated } from '../../src/core/error-codes.ts';
import { asFleetErrors, FleetError, FleetErrors, formatPlace, usageError } from '../../src/core/errors.ts';

const place = { file: 'inventory.yml', line: 3, column: 7 };

describe('a place', () => {
  it.each([
    [{ file: 'a.yml' }, 'a.yml'],
    [{ file: 'a.yml', line: 3 }, 'a.yml:3'],
    [place, 'inventory.yml:3:7'],
  ])('is written in the format of editors', (where, text) => {
    expect(formatPlace(where)).toBe(text);
  });
});

describe('an error', () => {
  const bare = new FleetError({ code: 'REFUSED', message: 'wrong' });

  it('is an error of the run by default', () => {
    expect(bare.blame).toBe('run');
    expect(new FleetError({ code: 'REFUSED', message: 'm', blame: 'usage' }).blame).toBe('usage');
  });

  it('as plain data has only the properties that are set', () => {
    expect(bare.toFault()).toEqual({ code: 'REFUSED', message: 'wrong', blame: 'run' });
    const full = {
      code: 'REFUSED',
      message: 'm',
      fix: 'f',
      host: 'h',
      step: 's',
      where: place,
      blame: 'usage',
    } as const;
    expect(new FleetError(full).toFault()).toEqual(full);
  });

  it('takes host, step and place from its surroundings if it has none', () => {
    const cause = new Error('why');
    const own = new FleetError({ code: 'REFUSED', message: 'wrong', host: 'mine' }, { cause });
    const within = own.within({ host: 'other', step: 'copy', where: place });
    expect(within.toFault()).toMatchObject({ host: 'mine', step: 'copy', where: place });
    expect(within.cause).toBe(cause);
  });
});

it('a full local disk is not reported as a bug of fleet', () => {
  const thrown = (() => {
    try {
      return writeFileSync('/dev/full', 'x');
    } catch (error) {
      return error;
    }
  })();
  expect(asFleetErrors(thrown)).toMatchObject([
    { code: 'FILE_REFUSED', blame: 'run', message: expect.stringMatching(/no space is left on the disk/) },
  ]);
  expect(wordedFor(asFleetErrors(thrown)[0], { command: 'fleet up' }).fix).toMatch(
    /then run fleet up again\.$/,
  );
  expect(asFleetErrors(new Error('x'))[0]).toMatchObject({ code: 'INTERNAL', blame: 'fleet' });
});

describe('several errors', () => {
  const [a, b] = [
    new FleetError({ code: 'REFUSED', message: 'a' }),
    new FleetError({ code: 'USAGE', message: 'b' }),
  ];

  it('are thrown together; a single one is thrown as it is, and an empty list throws nothing', () => {
    expect(() => FleetErrors.throwIfAny([])).not.toThrow();
    expect(() => FleetErrors.throwIfAny([a])).toThrow(a);
    try {
      FleetErrors.throwIfAny([a, b]);
      expect.unreachable();
    } catch (thrown) {
      expect(asFleetErrors(thrown)).toEqual([a, b]);
      expect(String(thrown)).toContain('a\nb');
    }
  });
});

describe('whatever is thrown', () => {
  it.each<unknown>([new TypeError('x is undefined'), 'x is undefined', { toString: () => 'x is undefined' }])(
    'and is not a FleetError becomes a bug with a request to report it',
    (thrown) => {
      const [error] = asFleetErrors(thrown);
      expect(error).toMatchObject({ code: 'INTERNAL', blame: 'fleet', cause: thrown });
      expect(error.message).toContain('x is undefined');
      expect(error.fix).toContain('FLEET_DEBUG');
    },
  );
});

it.each([
  ['ENOSPC', 'run'],
  ['EIO', 'run'],
  ['EACCES', 'usage'],
])('a file that cannot be written for %s is blamed on: %s', (code, blame) => {
  const cause = Object.assign(new Error('write failed'), { code });
  expect(usageError({ ...directoryNotCreated({ path: '/backup', reason: code }), cause }).blame).toBe(blame);
});
