import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, inject, onTestFinished, test } from 'vitest';
import { quote } from '../../src/core/shell.ts';
import { doorAt } from '../fleet/awaited.ts';
import { hasProgram } from '../fleet/programs.ts';
import { EmulatedTerminal } from '../ui/emulated-terminal.ts';
import { emptyFolder, fleet, withOwnLock } from './run-fleet.ts';

const play = ['play', 'book.yml', '-i', 'a,b,', '-c', 'local', '-e', 'ansible_become=false'];
const CTRL_C = '\u0003';

function folderWith(command: string): string {
  const cwd = emptyFolder();
  const task = `{name: Take a while, shell: "cd {{ playbook_dir }} && ${command}"}`;
  writeFileSync(
    join(cwd, 'book.yml'),
    `- {name: Slow, hosts: all, gather_facts: false, serial: 1, tasks: [${task}]}\n`,
  );
  return cwd;
}

/** Starts fleet on a pseudo-terminal, by `script` of util-linux. */
function onTerminal(cwd: string, args: readonly string[], env: NodeJS.ProcessEnv = {}, columns = 80) {
  const terminal = new EmulatedTerminal();
  const command = [...withOwnLock, process.execPath, inject('fleetCommand'), ...args].map(quote).join(' ');
  const child = spawn('script', ['-qec', `stty cols ${columns} rows 24; exec ${command}`, '/dev/null'], {
    cwd,
    env: { PATH: process.env.PATH, HOME: cwd, TERM: 'xterm', ...env },
  });
  onTestFinished(() => void child.kill());
  child.stdout.setEncoding('utf8').on('data', (text: string) => terminal.stream.write(text));
  const ended = new Promise<number | null>((resolve) => child.on('close', resolve));
  return { terminal, ended, type: (keys: string) => child.stdin.write(keys) };
}

function isCursorVisible({ written }: EmulatedTerminal): boolean {
  return written.lastIndexOf('\u001b[?25h') > written.lastIndexOf('\u001b[?25l');
}

// Runs on this very machine, whose lock only root can take.
describe.skipIf(process.getuid?.() !== 0 || !hasProgram('script'))('on a terminal', () => {
  async function interrupted() {
    const cwd = folderWith('read -r _ < go && touch {{ inventory_hostname }}.done');
    const go = doorAt(join(cwd, 'go'));
    const run = onTerminal(cwd, [...play, '--yes']);
    await run.terminal.showing(/a .*Take a while/, 60_000);
    run.type(CTRL_C);
    await run.terminal.showing(
      /\n\* Stopping after the running actions\. Press Ctrl-C again to stop at once\./,
    );
    return { ...run, cwd, go };
  }

  test('the first Ctrl-C is shown, and the running action is finished', async () => {
    const { terminal, ended, cwd, go } = await interrupted();
    go.open();
    expect(await ended).toBe(130);
    expect(readdirSync(cwd).filter((name) => name.endsWith('.done'))).toEqual(['a.done']);
    expect((await terminal.lines())[0]).toMatch(/^⚠ Slow {2}2 hosts · interrupted/);
    expect(isCursorVisible(terminal)).toBe(true);
  });

  test('the second Ctrl-C stops at once, and leaves the cursor visible', async () => {
    const { terminal, ended, type, cwd } = await interrupted();
    type(CTRL_C);
    expect(await ended).toBe(130);
    expect(readdirSync(cwd)).not.toContain('a.done');
    expect(isCursorVisible(terminal)).toBe(true);
  });

  test('--step asks below the finished output, and --color never holds', async () => {
    const args = [...play, '--yes', '--step', '--limit', 'a', '--color', 'never'];
    const { terminal, ended, type } = onTerminal(folderWith('true'), args, { FORCE_COLOR: '1' });
    await terminal.showing(/^Run .*Take a while.*:$/, 60_000);
    type('y\r');
    expect(await ended).toBe(0);
    expect((await terminal.lines()).join('\n')).toMatch(/^Run .*: y\n✔ Slow .*\n {4}a: Take a while\n/);
    expect(terminal.written).not.toMatch(/\u001b\[\d+m/);
  });

  test('without a size, lines are printed instead', async () => {
    const { terminal, ended } = onTerminal(folderWith('true'), [...play, '--yes'], { NO_COLOR: '1' }, 0);
    expect(await ended).toBe(0);
    expect(terminal.written).toContain('Take a while');
    expect(terminal.written).not.toContain('\u001b');
  });

  test('listr2 is loaded, and for a log it is not', async () => {
    // Node's report on coverage names the methods of all loaded code.
    const loadsListr = (folder: string): boolean =>
      readdirSync(folder).some((name) =>
        readFileSync(join(folder, name), 'utf8').includes('"renderBottomBar"'),
      );
    const [drawn, logged] = [emptyFolder(), emptyFolder()];
    const args = [...play, '--yes'];
    expect(await onTerminal(folderWith('true'), args, { NODE_V8_COVERAGE: drawn }).ended).toBe(0);
    expect(fleet(args, { cwd: folderWith('true'), env: { NODE_V8_COVERAGE: logged } }).code).toBe(0);
    expect([loadsListr(drawn), loadsListr(logged)]).toEqual([true, false]);
  });
});
