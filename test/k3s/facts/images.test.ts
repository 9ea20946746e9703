import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { ShellScript } from '../../../src/core/shell.ts';
import { sh } from '../../../src/core/shell.ts';
import {
  archivesSinceBackup,
  imageArchives,
  imagesRecordPath,
  keepImages,
  recordImages,
  removeOtherImageBackups,
  restoreImages,
} from '../../../src/k3s/facts/images.ts';
import { availableShells, runIn } from '../../ansible/steps/here.ts';

const root = mkdtempSync(join(tmpdir(), "fleet images' $(x)-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const old = 'v1.33.4+k3s1';
const next = 'v1.34.1+k3s1';

describe.each(availableShells())('the archives that a release runs with, in %s', (shell) => {
  const agent = join(root, shell);
  const images = join(agent, 'images');
  const run = (script: ShellScript): void => {
    expect(runIn(shell, script)).toMatchObject({ code: 0, stderr: '' });
  };
  const observed = () => imageArchives(images).parse(runIn(shell, imageArchives(images).sh));
  const remember = (...names: readonly string[]): void =>
    run(
      recordImages(
        images,
        names.map((name) => ({ name, sha256: observed().get(name)?.sha256 ?? '' })),
      ),
    );
  /** As an upload lands: by a rename. */
  const land = (name: string, content: string): void => {
    writeFileSync(join(agent, 'landing'), content);
    renameSync(join(agent, 'landing'), join(images, name));
  };
  const contents = () =>
    Object.fromEntries(readdirSync(images).map((name) => [name, readFileSync(join(images, name), 'utf8')]));

  it('are known as the images of k3s by the record, and as fleet’s by that of earlier releases', () => {
    mkdirSync(images, { recursive: true });
    land('all.tar', 'old');
    const sha256 = observed().get('all.tar')?.sha256 ?? '';
    run(recordImages(images, [{ name: 'all.tar', sha256, hasK3sImages: true }]));
    expect(observed().get('all.tar')).toMatchObject({ ours: true, hasK3sImages: true });
    run(
      sh`echo ${sha256} $(stat -c '%s %Y %Z %i' ${join(images, 'all.tar')}) all.tar > ${imagesRecordPath(images)}`,
    );
    expect(observed().get('all.tar')).toEqual({ sha256, sizeBytes: 3, ours: true });

    const sinceBackup = () => [
      ...archivesSinceBackup(images).parse(runIn(shell, archivesSinceBackup(images).sh)),
    ];
    run(keepImages(images, old, ['all.tar']));
    expect(sinceBackup()).toEqual([]);
    land('all.tar', 'next');
    expect(sinceBackup()).toEqual([[old, ['all.tar']]]);
    rmSync(agent, { recursive: true });
  });

  it('are kept until another release works, and restored if none does', () => {
    mkdirSync(images, { recursive: true });
    for (const name of ['k3s images.tar', 'same.tar', 'gone.tar']) land(name, 'old');
    land('theirs.tar', 'theirs');
    remember('k3s images.tar', 'same.tar', 'gone.tar');
    const [before, found] = [contents(), observed()];
    const upgrade = (): void => {
      run(
        keepImages(
          images,
          old,
          [...observed()].flatMap(([name, { ours }]) => (ours ? [name] : [])),
        ),
      );
      land('k3s images.tar', 'next');
      land('new.tar', 'next');
      rmSync(join(images, 'gone.tar'), { force: true });
      remember('k3s images.tar', 'new.tar', 'same.tar');
    };
    const after = { 'k3s images.tar': 'next', 'new.tar': 'next', 'same.tar': 'old', 'theirs.tar': 'theirs' };

    upgrade();
    // Broken off, and begun anew: what came in between never ran.
    upgrade();
    run(removeOtherImageBackups(images, sh`${old}`));
    expect(contents()).toEqual(after);
    run(restoreImages(images, old));
    expect(contents()).toEqual(before);
    expect(observed()).toEqual(found);

    upgrade();
    run(removeOtherImageBackups(images, sh`${next}`));
    run(restoreImages(images, old));
    expect(contents()).toEqual(after);
    expect(observed().get('same.tar')).toMatchObject({ ours: true });
    expect(readdirSync(agent).sort()).toEqual(['fleet-image-archives', 'images']);
  });
});
