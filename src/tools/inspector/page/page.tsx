import './page.css';
import './cluster/cluster.css';
import './console/console.css';
import './console/tables.css';
import './console/runs/steps.css';
import './console/system/overview.css';
import './console/system/phone.css';
import { render } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { ChartView } from './chart/chart-view.tsx';
import { ClusterView } from './cluster/cluster-view.tsx';
import { Console } from './console/console.tsx';
import { features, loadFeatures } from './features.ts';
import { Header } from './header.tsx';
import { listenToKeys } from './keys.ts';
import { Side } from './panels/side.tsx';
import { RaceView } from './race/race-view.tsx';
import { route } from './route.ts';
import { begin, introduction, isClusterShown, isConnected, isLoaded } from './state.ts';
import { Strip } from './timeline/strip.tsx';
import { TimeBar } from './timeline/time-bar.tsx';

function Page() {
  const { hasConsole, isMounted } = features.value;
  return isMounted || (hasConsole && route.value.view !== 'timeline') ? <Console /> : <TimelineView />;
}

function TimelineView() {
  useLayoutEffect(begin, []);
  useLayoutEffect(listenToKeys, []);
  if (introduction.value === undefined) return <p class="waiting">Connecting…</p>;
  if (!isLoaded.value && isConnected.value) return <p class="waiting">Loading the history…</p>;
  if (introduction.value.isRace) return <RaceView />;
  return (
    <>
      <Header />
      {isClusterShown.value ? <ClusterView /> : <ChartView />}
      <Side />
      <footer>
        <TimeBar />
        <Strip />
      </footer>
    </>
  );
}

loadFeatures().then(
  () => render(<Page />, document.body),
  () => render(<p class="waiting">The inspector has stopped</p>, document.body),
);
