import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { sh } from '../../src/core/shell.ts';
import { closedNetworkOptions } from '../fleet/closed-network.ts';
import { closedResolver } from '../fleet/node-container.ts';

/** A PATH whose `docker` gives the network and the containers of one cluster no way out of this machine. */
export async function pathWithClosedDocker(directory: string): Promise<string> {
  const program = execFileSync('sh', ['-c', 'command -v docker'], { encoding: 'utf8' }).trim();
  const options = Object.entries(await closedNetworkOptions()).map(([key, value]) => `--opt=${key}=${value}`);
  const script = sh`#!/bin/sh
case "$1 $2" in
  'network create') shift 2; set -- network create ${options} "$@" ;;
  'run --detach') shift; set -- run --dns ${closedResolver} "$@" ;;
esac
exec ${program} "$@"
`;
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'docker'), script.text, { mode: 0o755 });
  return `${directory}${delimiter}${process.env.PATH}`;
}
