import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { downloadScript } from '../../../src/ansible/steps/download.ts';

/** A download on a host, by curl and by wget. */

const folder = mkdtempSync(join(tmpdir(), 'fleet-download-'));
const target = join(folder, 'target');
const id = (option: string): string => execFileSync('id', [option], { encoding: 'utf8' }).trim();
const asked: string[] = [];
const server = createServer((request, response) => {
  asked.push(request.url ?? '');
  response.statusCode = request.url?.endsWith('/gone') === true ? 404 : 200;
  response.end('content');
});
let origin: string;

const tools = ['chmod', 'chown', 'cut', 'ls', 'mv', 'printf', 'rm', 'sh', 'sync', 'tail'];

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const program of ['curl', 'wget']) {
    mkdirSync(join(folder, program));
    for (const tool of [...tools, program]) {
      const path = execFileSync('sh', ['-c', `command -v ${tool}`], { encoding: 'utf8' }).trim();
      if (path.startsWith('/')) symlinkSync(path, join(folder, program, tool));
    }
  }
});
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

function download(
  program: string,
  path: string,
  more: { readonly proxied?: boolean } = {},
  environment: Record<string, string> = {},
): Promise<{ readonly code: number; readonly stderr: string }> {
  const owner = { owner: id('-u'), group: id('-g'), mode: '0644' };
  const script = downloadScript({ url: `${origin}${path}`, target, ...owner, insecure: false, ...more });
  const env = { PATH: join(folder, program), ...environment };
  return new Promise((resolve) => {
    execFile('/bin/sh', ['-c', script.text], { env }, (error, _stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), stderr }),
    );
  });
}

describe.each(['curl', 'wget'])('by %s', (program) => {
  it('arrives', async () => {
    expect(await download(program, '/there')).toEqual({ code: 0, stderr: '' });
    expect(readFileSync(target, 'utf8')).toBe('content');
  });

  it('says why it failed, and leaves nothing', async () => {
    const { code, stderr } = await download(program, '/gone');
    expect(code).not.toBe(0);
    expect(stderr).toContain('404');
    expect(readdirSync(folder).filter((name) => name.includes('fleet-new'))).toEqual([]);
  });

  it('goes through the proxy of the host unless use_proxy is off', async () => {
    asked.length = 0;
    const environment = { http_proxy: origin, all_proxy: origin };
    await download(program, '/there', {}, environment);
    await download(program, '/there', { proxied: false }, environment);
    expect(asked).toEqual([`${origin}/there`, '/there']);
  });
});
