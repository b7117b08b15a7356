import { mount } from 'svelte';
import './app.css';
import App from './App.svelte';

// The server's summary is for readers without scripts.
document.body.replaceChildren();
mount(App, { target: document.body });
