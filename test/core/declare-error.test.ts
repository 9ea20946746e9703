import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { amended, declareError, wordedForLibrary } from '../../src/core/declare-error.ts';
import { FleetError, usageError } from '../../src/core/errors.ts';

const down = declareError('HOST_UNREACHABLE', {
  explanation: 'A host does not answer.',
  message: ({ host }: { host: string; output?: string }) => `${host} is down`,
  fix: 'Add --tolerate-down.',
  library: { fix: ({ host }) => `Set tolerateDown to go on without ${host}.` },
  example: { host: 'node1' },
});
const allDown = down.variant({ message: 'all hosts are down' });

describe('a declaration', () => {
  test('draws its texts from the details', () => {
    expect(down({ host: 'a' })).toEqual({
      code: 'HOST_UNREACHABLE',
      message: 'a is down',
      fix: 'Add --tolerate-down.',
    });
    expect(allDown()).toEqual({ code: 'HOST_UNREACHABLE', message: 'all hosts are down' });
    expect(down.example().message).toBe('node1 is down');
  });

  test('finds its details in an error that was passed on, and no other wording does', () => {
    const error = usageError({ ...down({ host: 'a' }), step: 'ping' }).within({ host: 'a' });
    expect(down.detailsOf(new FleetError(error.toFault()))).toEqual({ host: 'a' });
    expect(allDown.detailsOf(error)).toBeUndefined();
  });

  test('shows no details when a problem is printed', () => {
    const problem = new FleetError(down({ host: 'a', output: 'hunter2' })).toFault();
    expect(JSON.stringify(problem) + inspect(problem, { depth: 9, showHidden: true })).not.toContain(
      'hunter2',
    );
  });

  test('requires the details, with their types', () => {
    // @ts-expect-error
    expect(down({ host: 1 }).code).toBe('HOST_UNREACHABLE');
    // @ts-expect-error
    expect(() => down()).toThrow();
  });
});

describe('for the library', () => {
  test('a fix names the option', () => {
    expect(wordedForLibrary(down({ host: 'a' })).fix).toBe('Set tolerateDown to go on without a.');
  });

  test('an amended problem keeps that fix, and its details', () => {
    const slow = amended(down({ host: 'a' }), ({ message, fix }) => ({ message, fix: `${fix} Or wait.` }));
    expect(slow.fix).toBe('Add --tolerate-down. Or wait.');
    expect(wordedForLibrary(slow).fix).toBe('Set tolerateDown to go on without a. Or wait.');
    expect(down.detailsOf(slow)).toEqual({ host: 'a' });
  });

  test('a text that was hidden stays hidden', () => {
    const hidden = { ...down({ host: 'a' }), message: 'hidden', fix: 'hidden' };
    expect(wordedForLibrary(hidden)).toEqual(hidden);
  });
});
