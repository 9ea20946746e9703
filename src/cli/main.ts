#!/usr/bin/env node
const argv = process.argv.slice(2);

async function start(): Promise<void> {
  if (argv.length === 1 && (argv[0] === '--version' || argv[0] === '-V')) {
    const { version } = await import('../core/fleet-version.ts');
    process.stdout.write(`${version}\n`);
    return;
  }
  const { runCli } = await import('./run-cli.ts');
  await runCli(argv);
}

void start();
