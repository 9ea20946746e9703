#!/usr/bin/env node
import Module from 'node:module';

const argv = process.argv.slice(2);

async function start(): Promise<void> {
  const [first = '--help'] = argv;
  if (argv.length === 1 && (first === '--version' || first === '-V')) {
    const { version } = await import('../core/fleet-version.ts');
    process.stdout.write(`${version}\n`);
    return;
  }
  // `--help` loads too little code to gain from a cache.
  if (first !== '--help' && 'enableCompileCache' in Module) {
    const { enableCompileCache } = await import('./compile-cache.ts');
    enableCompileCache(first);
  }
  const { runCli } = await import('./run-cli.ts');
  await runCli(argv);
}

// No top-level await: the standalone binary loads this module with require().
void start();
