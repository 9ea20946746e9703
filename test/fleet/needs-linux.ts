/**
 * Tells which test files need Linux: they start programs (a shell, sshd, GNU's tools), or set permissions and links, which Windows does
 * not have. A module that they import counts too. So do the tests of the sources in test/house, for which one system is enough. Other
 * systems run the rest.
 */
import { filesReaching, testFiles } from './test-files.ts';

const sign =
  /from 'node:child_process'|from 'testcontainers'|inject\('fleetCommand'\)|\b(?:chmod|symlink)(?:Sync)?\(|mode: 0o755/;

export function testsForLinux(): readonly string[] {
  const files = testFiles();
  return [...files.filter((name) => name.startsWith('test/house/')), ...filesReaching(sign, files)];
}
