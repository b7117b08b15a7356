import { svelte } from '@sveltejs/vite-plugin-svelte';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { defineConfig, type Plugin } from 'vite';

/** The files and directories from which dist is built. ../sources_test.go has the same list. */
const sources = ['package-lock.json', 'public', 'src', 'svelte.config.js', 'tsconfig.json', 'vite.config.ts'];

function filesOf(path: string): string[] {
	if (path === 'src/schema') return [];
	if (!statSync(path).isDirectory()) return [path];
	return readdirSync(path)
		.filter((name) => !name.startsWith('.'))
		.sort()
		.flatMap((name) => filesOf(`${path}/${name}`));
}

/** Writes the hash of the sources, by which a Go test finds a stale build without Node. */
function sourcesHash(): Plugin {
	return {
		name: 'sources-hash',
		generateBundle() {
			const hash = createHash('sha256');
			for (const path of sources.flatMap(filesOf)) hash.update(`${path}\0`).update(readFileSync(path)).update('\0');
			this.emitFile({ type: 'asset', fileName: 'sources.sha256', source: `${hash.digest('hex')}\n` });
		},
	};
}

export default defineConfig({
	base: './',
	plugins: [svelte(), sourcesHash()],
	build: {
		outDir: '../dist',
		emptyOutDir: true,
		cssCodeSplit: false,
		modulePreload: false,
		assetsInlineLimit: 0, // the content security policy allows no data URLs
		license: { fileName: 'licenses.txt' },
		rolldownOptions: {
			input: 'src/main.ts',
			checks: { bundlerTimings: false },
			output: { entryFileNames: 'console.js', assetFileNames: 'console[extname]' },
		},
	},
});
