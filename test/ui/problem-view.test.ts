import { describe, expect, test } from 'vitest';
import type { ErrorCode } from '../../src/core/declare-error.ts';
import { createPalette } from '../../src/ui/color.ts';
import { problemsView, problemView } from '../../src/ui/problem-view.ts';

const palette = createPalette(false);

describe('an error', () => {
  test('has its code, host, place and fix', () => {
    const text = problemView(
      {
        code: 'HOST_KEY_CHANGED' as ErrorCode,
        host: 'server2',
        message: 'the host key of 10.0.0.2 is another one than in known_hosts',
        where: { file: 'inventory.yml', line: 12, column: 7 },
        fix: 'Run ssh-keygen -R 10.0.0.2.\nThen log in once by hand.',
      },
      palette,
    );
    expect(
      text,
    ).toBe(`error[HOST_KEY_CHANGED] server2: the host key of 10.0.0.2 is another one than in known_hosts
  at: inventory.yml:12:7
  fix: Run ssh-keygen -R 10.0.0.2.
       Then log in once by hand.`);
  });

  test('is sorted by file, line and host', () => {
    const text = problemsView(
      [
        { code: 'D' as ErrorCode, message: 'no place, host10', host: 'host10' },
        { code: 'C' as ErrorCode, message: 'no place, host9', host: 'host9' },
        { code: 'B' as ErrorCode, message: 'line 10', where: { file: 'a.yml', line: 10 } },
        { code: 'A' as ErrorCode, message: 'line 9', where: { file: 'a.yml', line: 9 } },
      ],
      palette,
    );
    expect(text.match(/\[(\w)\]/g)?.join('')).toBe('[A][B][C][D]');
  });

  test('that several hosts share is shown once, with all their names', () => {
    const problem = { code: 'KEY_UNREADABLE' as ErrorCode, message: 'there is no private key at /nope' };
    const hosts = ['agent1', 'agent2', 'server1'];
    expect(
      problemsView(
        hosts.map((host) => ({ ...problem, host })),
        palette,
      ),
    ).toBe('error[KEY_UNREADABLE] agent1, agent2, server1: there is no private key at /nope');
  });
});
