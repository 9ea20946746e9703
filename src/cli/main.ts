#!/usr/bin/env node
import * as nodeModule from 'node:module';

/** Exists from Node 22.1 on, and the types are those of Node 20. */
const { enableCompileCache } = nodeModule as { enableCompileCache?: () => unknown };
const argv = process.argv.slice(2);

async function start(): Promise<void> {
  if (argv.length === 1 && (argv[0] === '--version' || argv[0] === '-V')) {
    const { version } = await import('../core/fleet-version.ts');
    process.stdout.write(`${version}\n`);
    return;
  }
  enableCompileCache?.();
  const { runCli } = await import('./run-cli.ts');
  await runCli(argv);
}

void start();
