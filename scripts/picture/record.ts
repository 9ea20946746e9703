/**
 * `npm run picture`: upgrades a cluster of the tests' containers with the built command, and saves one screen of that run as the README's
 * picture. It needs what `npm run nodes` needs (test/fleet/README.md).
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import xterm from '@xterm/headless';
import { quote } from '../../src/core/shell.ts';
import { repositoryRoot } from '../../test/fleet/docker.ts';
import { testedReleases } from '../../test/fleet/k3s-artifacts.ts';
import { startUpgradeLab, type UpgradeLab } from '../../test/up/upgrade-lab.ts';
import { screenSvg } from './screen-svg.ts';

const PICTURE = 'docs/rolling-upgrade.svg';
const COLUMNS = 100;
const ROWS = 24;
/** Two servers are done, and the third restarts or, if that is too quick to be seen, is checked. */
const MOMENT = /wave 3 of.*\n.*waiting for (?:k3s to start|\S+ to show)/;

/**
 * Runs `fleet up --yes` on a terminal.
 * @param onScreen is called after each output
 * @throws with the last screen, if the command fails
 */
async function up(
  lab: UpgradeLab,
  k3sVersion: string,
  onScreen?: (terminal: xterm.Terminal) => void,
): Promise<void> {
  await lab.write({ k3s_version: k3sVersion });
  await copyFile(lab.nodes.inventoryPath, path.join(lab.cli.folder, 'inventory.yml'));
  const fleet = [process.execPath, path.join(repositoryRoot, 'dist/fleet.js')].map(quote).join(' ');
  const command = `stty cols ${COLUMNS} rows ${ROWS} && exec ${fleet} up --yes`;
  const child = spawn('script', ['-qec', command, '/dev/null'], {
    cwd: lab.cli.folder,
    env: { PATH: process.env.PATH, HOME: lab.cli.home, TERM: 'xterm-256color' },
  });
  const closed = once(child, 'close');
  const terminal = new xterm.Terminal({ cols: COLUMNS, rows: ROWS, allowProposedApi: true });
  for await (const output of child.stdout) {
    await new Promise<void>((resolve) => terminal.write(output, resolve));
    onScreen?.(terminal);
  }
  const [code] = await closed;
  if (code !== 0) throw new Error(`fleet up ended with ${code}:\n${screenText(terminal)}`);
}

function screenText({ buffer: { active }, rows }: xterm.Terminal): string {
  return Array.from({ length: rows }, (_, row) => active.getLine(active.baseY + row)?.translateToString(true))
    .join('\n')
    .trimEnd();
}

const { first, minor } = testedReleases;
const lab = await startUpgradeLab({ servers: 3, agents: 2 }, [first, minor]);
try {
  await up(lab, first);
  let svg: string | undefined;
  await up(lab, minor, (terminal) => {
    if (svg === undefined && MOMENT.test(screenText(terminal)))
      svg = screenSvg(terminal, `fleet up upgrades k3s from ${first} to ${minor}`);
  });
  if (svg === undefined) throw new Error(`no screen of the upgrade matched ${MOMENT}`);
  await writeFile(path.join(repositoryRoot, PICTURE), svg);
  process.stdout.write(`wrote ${PICTURE}\n`);
} finally {
  await lab.stop();
}
